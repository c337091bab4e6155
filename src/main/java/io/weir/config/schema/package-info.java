/**
 * The framework for declaring a key once, with its type, default and description. Reading, writing and the JSON schema
 * follow from the declaration: see {@link io.weir.config.schema.Keys}. The keys themselves are in {@code config.keys}.
 */
package io.weir.config.schema;
