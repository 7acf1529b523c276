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
npm_package(dompurify 3.5.2 a246b080ef20370b5700c0c6aa49290c31b16ac71fe4a5d4eac84db691d363a0)
npm_package(squire-rte 2.4.11 c00cb528654ba13225137f2bc211fc75531cfecd77c5da5b809104e4e34dde19)
npm_package(fullcalendar 7.1.5 c8e8540d275b9740b7a283966463ceedf35a2d74db32a0e3fb7bc601ba967837)
npm_package(@fullcalendar/core 7.1.5 b9b9d29a6fd3f59d783d2a83718b60977ed0426420a49fcfa48a31bddab6abf0) # only its types
npm_package(ical.js 2.2.1 36482280d62cc50f0adddb0587612cff32b96df18eb9e2071ec9929c2e7b3107)
npm_package(marked 18.4.5 7db5d969e99905b55ca9e87144889738676cfc248e83b59423978bcb0713c0ee)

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
  string(MD5 symbol ${name})
  string(APPEND assets_def "ASSET(asset_${symbol}, \"${name}\", \"${asset}\")\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/assets.def CONTENT "${assets_def}" @ONLY)
set_source_files_properties(node/frontend/http/assets.c PROPERTIES OBJECT_DEPENDS "${assets}")
# The compiler cache would not notice a change in a file that the assembler includes.
add_library(assets OBJECT node/frontend/http/assets.c)
set_target_properties(assets PROPERTIES C_COMPILER_LAUNCHER "")
target_link_libraries(assets PRIVATE options)
