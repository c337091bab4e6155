/**
 * Reads EDN text or a JSON tree into values that carry their path and line number. Also collects errors. This package
 * interprets configuration keys only to keep secrets out of error messages.
 */
package io.weir.config.edn;
