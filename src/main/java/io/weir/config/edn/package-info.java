/**
 * Parses EDN text or a JSON tree into values with a path and a line number, and collects errors. This package does not
 * interpret configuration keys. It only knows which keys hold secrets, to keep those out of error messages.
 */
package io.weir.config.edn;
