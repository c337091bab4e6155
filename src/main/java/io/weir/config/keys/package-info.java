/**
 * The declarations of all configuration keys, with one class for each section of the file. They use {@code
 * config.schema}, and produce the records of the model.
 */
package io.weir.config.keys;
