// The entry for `require`. The ES modules take the class from here, so that `instanceof` holds in both kinds of module.
class ConclaveError extends Error {
  /** @param {import("../index.cjs").ErrorCode} code @param {string} message @param {{ cause?: unknown }} [options] */
  constructor(code, message, options) {
    super(message, options);
    this.name = "ConclaveError";
    this.code = code;
  }
}

exports.ConclaveError = ConclaveError;
/** @param {any} endpoints @param {any} options @returns {Promise<import("../index.cjs").Client>} */
exports.connect = async (endpoints, options) => (await import("./client.js")).connect(endpoints, options);
