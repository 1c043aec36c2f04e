"use strict";
// Node's own modules. In a bundle that is an ES module, `require` cannot load them.
exports.crypto = process.getBuiltinModule("node:crypto");
exports.fs = process.getBuiltinModule("node:fs");
exports.http = process.getBuiltinModule("node:http");
exports.http2 = process.getBuiltinModule("node:http2");
exports.https = process.getBuiltinModule("node:https");
exports.net = process.getBuiltinModule("node:net");
exports.os = process.getBuiltinModule("node:os");
exports.path = process.getBuiltinModule("node:path");
exports.querystring = process.getBuiltinModule("node:querystring");
exports.timers = process.getBuiltinModule("node:timers");
exports.tls = process.getBuiltinModule("node:tls");
exports.util = process.getBuiltinModule("node:util");
