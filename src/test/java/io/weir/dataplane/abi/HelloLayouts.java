package io.weir.dataplane.abi;

/**
 * Layouts of the BPF structs that track a connection until its TLS ClientHello arrives. Only tests use these layouts.
 */
public final class HelloLayouts {

    public static final Layout HELLO = Layout.of("hello");
    public static final Layout SET = Layout.of("hello_set");
    public static final Layout STATE = Layout.of("hello_state");
    public static final Layout TARGET_OPTIONS = Layout.of("target_options");

    private HelloLayouts() {}
}
