/** Describes the contents of the BPF maps as an immutable value, called the image. */
package io.weir.engine.image;
