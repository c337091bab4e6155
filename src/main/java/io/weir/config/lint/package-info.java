/** Finds contradictory, ineffective and insecure combinations of settings. */
package io.weir.config.lint;
