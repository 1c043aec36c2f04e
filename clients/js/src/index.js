"use strict";
// The sources are CommonJS, so that `require` also works where nothing may be imported, as under Jest. `import` gets the same objects.
const { connect } = require("./client.js");
const { ConclaveError } = require("./errors.js");

module.exports = { connect, ConclaveError };
