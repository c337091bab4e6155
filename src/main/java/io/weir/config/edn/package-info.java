/**
 * Parses EDN text, or converts a JSON tree, to values with paths and line numbers, and collects their errors. This
 * package does not interpret configuration keys, except to keep secret values out of error messages.
 */
package io.weir.config.edn;
