package io.weir.dataplane.abi;

/** The structs of delayed binding that only tests read. */
public final class HelloLayouts {

    public static final Layout HELLO = Layout.of("hello");
    public static final Layout SET = Layout.of("hello_set");
    public static final Layout STATE = Layout.of("hello_state");
    public static final Layout TARGET_OPTIONS = Layout.of("target_options");

    private HelloLayouts() {}
}
