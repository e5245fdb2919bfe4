// tests/lint/run installs the packages of package.json into build/javascript-linters.
const {configs} = require("../../build/javascript-linters/node_modules/@eslint/js");
const globals = require("../../build/javascript-linters/node_modules/globals");

const PARSES_MARKUP = ["innerHTML", "outerHTML", "insertAdjacentHTML", "setHTMLUnsafe", "createContextualFragment"];

module.exports = [configs.recommended, {
  rules: {
    "eqeqeq": ["error", "smart"],
    "max-len": ["error", 140],
    "no-eval": "error",
    "no-restricted-properties": ["error", ...PARSES_MARKUP.map(property => ({property, message: "Use h() of dom.js."}))],
    "no-undef": "off", // tsc checks this, and knows the browser's globals.
    "no-var": "error",
    "prefer-const": "error",
  },
}, {
  files: ["**/tests/**/*.{js,cjs,mjs}"], // Node programs, which tsc does not check.
  languageOptions: {globals: globals.node},
  rules: {"no-undef": "error"},
}];
