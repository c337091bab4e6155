/**
 * The framework for declaring configuration keys with a type, default and description. Parsing, output and the JSON
 * schema are derived from that; see {@link io.weir.config.schema.Keys}. The declarations are in {@code config.keys}.
 */
package io.weir.config.schema;
