/**
 * Describes the data path's BPF maps and attachments as an immutable value, called an image. This package also defines
 * the write operations that turn one image into the next. The engine uses this package's interfaces to write maps and
 * to read counters. The package depends only on the model.
 */
package io.weir.engine.image;
