/**
 * The framework for declaring configuration keys with a type, default and description. The declarations, which are in
 * {@code config.keys}, drive parsing, output and the JSON schema. See {@link io.weir.config.schema.Keys}.
 */
package io.weir.config.schema;
