/**
 * Defines the image: an immutable description of the data path's BPF maps and attachments. Also defines the writes that
 * update an image, and the engine's interfaces for writing maps and reading counters. Depends only on the model.
 */
package io.weir.engine.image;
