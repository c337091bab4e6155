/**
 * The means to declare a key once: its kind of value, its default and its description. Reading, writing and the JSON
 * schema follow from the declaration, see {@link io.weir.config.schema.Keys}. Declares no key itself.
 */
package io.weir.config.schema;
