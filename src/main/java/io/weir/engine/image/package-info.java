/**
 * Describes the data path's BPF maps and attachments as an immutable value, called an image. This package also has the
 * writes that turn one image into the next, and the interfaces through which the engine writes maps and reads counters.
 * It depends only on the model.
 */
package io.weir.engine.image;
