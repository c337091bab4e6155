/**
 * The engine's state and the events that change it. Each event is applied by a pure function, which refuses commands
 * that contradict the state. This package depends on the model and the policies, but not on the data path.
 */
package io.weir.engine.facts;
