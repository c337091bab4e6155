/** Examples for each part of the Java API. The tests compile and run them. They use only the public API. */
package io.weir.examples;
