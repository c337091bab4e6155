/**
 * Health checks and name lookups: one class for each kind of check, the schedule that repeats the checks, and the
 * periodic resolution of host names. Uses the model, the policy and the host's routes, but not the engine. Reports its
 * results through small interfaces.
 */
package io.weir.probe;
