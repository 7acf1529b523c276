// ESLint rules for all JavaScript. tests/lint runs them, and checks the types of the web interface with tsconfig.json.
import { realpathSync } from "node:fs";
import { createRequire } from "node:module";

// ESLint is installed globally, so the packages beside it are resolved from its executable and not from this file.
const { configs } = createRequire(realpathSync(process.argv[1]))("@eslint/js");

const HTML_SINKS = ["innerHTML", "outerHTML", "insertAdjacentHTML", "setHTMLUnsafe", "parseHTMLUnsafe", "createContextualFragment",
    "parseFromString", "srcdoc"];
const message = "Text must never be parsed as HTML: create elements and text nodes.";

export default [
    configs.recommended,
    {
        linterOptions: { noInlineConfig: true },
        rules: {
            "eqeqeq": ["error", "always", { null: "ignore" }],
            "no-eval": "error",
            "no-implied-eval": "error",
            "no-new-func": "error",
            "no-script-url": "error",
            "no-undef": "off", // TypeScript knows the browser's globals and reports the rest
            "no-unused-vars": ["error", { argsIgnorePattern: "^_" }],
            "no-var": "error",
            "prefer-const": "error",
            "no-restricted-properties": ["error",
                ...HTML_SINKS.map((property) => ({ property, message })),
                ...["write", "writeln"].map((property) => ({ object: "document", property, message }))],
            "no-restricted-syntax": ["error",
                { selector: `Property[key.name=/^(${HTML_SINKS.join("|")})$/]`, message },
                { selector: `Literal[value=/^(${HTML_SINKS.join("|")})$/]`, message }],
        },
    },
    { files: ["eslint.config.mjs"], rules: { "no-restricted-syntax": "off" } },
];
