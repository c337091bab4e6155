/**
 * Parses EDN text, or takes a tree of JSON, to values with paths and line numbers, and collects what is found wrong
 * with them. Knows no key of the configuration but the secret ones, whose values no error may quote.
 */
package io.weir.config.edn;
