"use strict";
// Node's own modules. In a bundle that is an ES module, `require` cannot load them.
const builtin = /** @type {{ getBuiltinModule?: (name: string) => never }} */ (process).getBuiltinModule;

exports.crypto = builtin?.("node:crypto") ?? require("node:crypto");
exports.events = builtin?.("node:events") ?? require("node:events");
exports.fs = builtin?.("node:fs") ?? require("node:fs");
exports.http = builtin?.("node:http") ?? require("node:http");
exports.http2 = builtin?.("node:http2") ?? require("node:http2");
exports.https = builtin?.("node:https") ?? require("node:https");
exports.net = builtin?.("node:net") ?? require("node:net");
exports.os = builtin?.("node:os") ?? require("node:os");
exports.path = builtin?.("node:path") ?? require("node:path");
exports.querystring = builtin?.("node:querystring") ?? require("node:querystring");
exports.timers = builtin?.("node:timers") ?? require("node:timers");
exports.tls = builtin?.("node:tls") ?? require("node:tls");
exports.util = builtin?.("node:util") ?? require("node:util");
