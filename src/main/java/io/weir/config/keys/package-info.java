/**
 * The declarations of all keys, a class for each section of the file. They are made with {@code schema}, and read to
 * the records of the model.
 */
package io.weir.config.keys;
