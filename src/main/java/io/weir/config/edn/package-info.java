/**
 * Parses EDN text, or converts a JSON tree, to values with paths and line numbers, and collects their errors. The only
 * configuration keys that it knows are the secret ones, whose values errors must not quote.
 */
package io.weir.config.edn;
