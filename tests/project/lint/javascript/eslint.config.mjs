import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { rules: { eqeqeq: ["error", "smart"], "no-var": "error", "prefer-const": ["error", { destructuring: "all" }] } },
  { files: ["**/page/*.js"], languageOptions: { globals: globals.browser } },
  // It parses escape sequences.
  { files: ["**/page/terminal.js"], rules: { "no-control-regex": "off" } },
  { ignores: ["**/page/*.js"], languageOptions: { globals: globals.nodeBuiltin } },
  { files: ["tests/**/*.js", "clients/js/**/*.js"], languageOptions: { sourceType: "commonjs", globals: globals.node } },
];
