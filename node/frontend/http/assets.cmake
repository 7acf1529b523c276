# The web interface is built into maild: assets.def lists its files for assets.c. They are those in web/, its libraries, and the manual.

set(MERLION_NPM_ARCHIVES ${CMAKE_BINARY_DIR}/npm CACHE PATH "Directory with the npm archives (NAME-VERSION.tgz); missing ones are fetched")
set(npm_folder ${CMAKE_BINARY_DIR}/generated/npm)

# Unpacks a package into npm_folder/NAME/package, with hyphens for dots in NAME. None of its code is run.
function(npm_package name version sha256)
  string(REGEX REPLACE "^@(.*)/" "\\1-" stem ${name})
  set(archive ${MERLION_NPM_ARCHIVES}/${stem}-${version}.tgz)
  if(NOT EXISTS ${archive})
    file(MAKE_DIRECTORY ${MERLION_NPM_ARCHIVES})
    execute_process(COMMAND npm pack --prefer-offline --ignore-scripts --loglevel=error ${name}@${version}
                    WORKING_DIRECTORY ${MERLION_NPM_ARCHIVES} RESULT_VARIABLE failed OUTPUT_QUIET)
    if(failed)
      message(FATAL_ERROR "Cannot fetch ${name}@${version} with npm: run dev/setup, or put the archive at ${archive}")
    endif()
  endif()
  file(SHA256 ${archive} found)
  if(NOT found STREQUAL sha256)
    message(FATAL_ERROR "${archive} has the SHA-256 ${found} instead of ${sha256}: delete it, and configure again")
  endif()
  string(REPLACE . - folder ${name})
  file(ARCHIVE_EXTRACT INPUT ${archive} DESTINATION ${npm_folder}/${folder})
endfunction()

# Leaves an unchanged file alone, so that maild is not linked again.
function(npm_asset name content)
  file(WRITE ${npm_folder}/new "${content}")
  file(COPY_FILE ${npm_folder}/new ${npm_folder}/${name} ONLY_IF_DIFFERENT)
endfunction()

# Debian 12 has DOMPurify 2, and no Squire or FullCalendar 7. deploy/debian/copyright has their licenses.
npm_package(dompurify 3.5.3 0e2409ab9f386aadde84a32cab6508663e2f3c384df5f8387d7da6404f53a002)
npm_package(squire-rte 2.4.11 c00cb528654ba13225137f2bc211fc75531cfecd77c5da5b809104e4e34dde19)
npm_package(fullcalendar 7.2.0 73877c47582a51eea720602802d39d1bdf39c318ad41a5c569062c109891ee1c)
npm_package(@fullcalendar/core 7.2.0 b2c52f9a40a836619791141f229e06548af4320b474c82306913ec65cd6e4eae) # only its types
npm_package(ical.js 2.2.1 36482280d62cc50f0adddb0587612cff32b96df18eb9e2071ec9929c2e7b3107)
npm_package(marked 18.4.6 9cda4c6a6510190c223aeb994d66070513327cab7883c56abb4080487f562074)

# Only the UMD build is minified. It exports to `module` if that exists.
file(READ ${npm_folder}/dompurify/package/dist/purify.min.js source)
string(REGEX REPLACE "//# sourceMappingURL=[^\n]*" "" source "${source}")
npm_asset(purify.js "const module = {}, exports = {};\n${source}\nexport default module.exports;\n")
npm_asset(purify.d.ts "export { default } from './dompurify/package/dist/purify.es.mjs';\n")

# Squire uses the global document and DOM classes. The editor is in a sandboxed frame, so this binds them to that frame's window.
file(READ ${npm_folder}/squire-rte/package/dist/squire.js source)
string(REGEX REPLACE "//# sourceMappingURL=[^\n]*" "" source "${source}")
npm_asset(squire.js "/*! Squire | (c) Neil Jenkins | MIT license */
export default function (window) {
const { document, CharacterData, CustomEvent, DocumentFragment, Element, Event, HTMLAnchorElement, HTMLDivElement, HTMLElement,
  HTMLInputElement, HTMLLIElement, HTMLOListElement, InputEvent, Text } = window;
${source}
return window.Squire;
}\n")
npm_asset(squire.d.ts "import Squire from './squire-rte/package/dist/types/Squire';
export type { Squire };
export default function (window: Window): typeof Squire;\n")

# This bundle includes its dependencies, Preact and parts of temporal-polyfill.
file(READ ${npm_folder}/fullcalendar/package/all/global.js source)
npm_asset(fullcalendar.js "${source}\nexport const { Calendar } = FullCalendar;\n")
npm_asset(fullcalendar.d.ts "export * from './fullcalendar/package/index';\n")
file(READ ${npm_folder}/fullcalendar/package/skeleton.css source)
npm_asset(fullcalendar.css "${source}")

file(READ ${npm_folder}/ical-js/package/dist/ical.min.js source)
npm_asset(ical.js "${source}")
npm_asset(ical.d.ts "export { default } from './ical-js/package/dist/types/module';\n")

# The manual has its own copy of DOMPurify, since ports with the console do not serve webmail's files.
file(COPY ${npm_folder}/purify.js DESTINATION ${npm_folder}/manual)
npm_asset(manual/purify.d.ts "export { default } from '../purify';\n")
file(READ ${npm_folder}/marked/package/lib/marked.esm.js source)
string(REGEX REPLACE "//# sourceMappingURL=[^\n]*" "" source "${source}")
npm_asset(manual/marked.js "${source}")
npm_asset(manual/marked.d.ts "export * from '../marked/package/lib/marked';\n")

set(assets_folder ${CMAKE_SOURCE_DIR}/web)
set(patterns *.html *.js *.css *.svg *.png *.json)
list(TRANSFORM patterns PREPEND ${assets_folder}/)
file(GLOB_RECURSE assets CONFIGURE_DEPENDS ${patterns} ${CMAKE_SOURCE_DIR}/docs/*.md)
foreach(library purify.js squire.js fullcalendar.js fullcalendar.css ical.js manual/marked.js manual/purify.js)
  list(APPEND assets ${npm_folder}/${library})
endforeach()
set(assets_def "")
foreach(asset ${assets})
  string(REPLACE ${assets_folder}/ "" name ${asset})
  string(REPLACE ${npm_folder}/ npm/ name ${name})
  string(REPLACE ${CMAKE_SOURCE_DIR}/docs/ docs/ name ${name})
  set(content "(const uint8_t[]){\n#embed \"${asset}\" suffix(,)\n0}") # an array cannot be empty
  string(APPEND assets_def "{\"${name}\", ${content}, sizeof ${content} - 1},\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/assets.def CONTENT "${assets_def}" @ONLY)
# Debian 12's ccache does not know #embed.
add_library(assets OBJECT node/frontend/http/assets.c)
set_target_properties(assets PROPERTIES C_COMPILER_LAUNCHER "")
target_link_libraries(assets PRIVATE options)
