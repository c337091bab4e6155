/**
 * The engine's state and the events that change it: {@code state' = fold(state, event, now)}. The functions are pure,
 * and refuse commands that contradict the state. Uses the model and the policies, but not the data path.
 */
package io.weir.engine.facts;
