/** Describes the contents of the BPF maps as an immutable value, called the image. Depends only on the model. */
package io.weir.engine.image;
