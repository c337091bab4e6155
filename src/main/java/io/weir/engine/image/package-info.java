/**
 * The contents of the data path as values (maps, table slices and hooks), the writes that turn one image into the next,
 * and the interfaces through which the engine writes and counts. Uses only the model.
 */
package io.weir.engine.image;
