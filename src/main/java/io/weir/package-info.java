/** The entry points: {@link io.weir.Main} for the command line, and {@link io.weir.LoadBalancer} for the Java API. */
package io.weir;
