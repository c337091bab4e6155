// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.abi;

/** The structs of {@code bpf/abi/diagnosis.h}. A nested {@code struct flow_ends} is always at offset 0. */
public final class DiagnosisAbi {

    public static final int NO_PROXY = -1;
    public static final int BUDGET_TRACE = 7;

    public static final int TRACE_XDP = 0;
    public static final int TRACE_INGRESS = 1;
    public static final int TRACE_EGRESS = 2;

    public static final int TRACE_SENT = 0;
    public static final int TRACE_PASSED = 1;
    public static final int TRACE_DROPPED = 2;

    private DiagnosisAbi() {}

    public static final class FlowEnds {
        public static final Layout LAYOUT = Layout.of("flow_ends");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field VIP = LAYOUT.field("vip");
        public static final Field TARGET = LAYOUT.field("target");
        public static final Field CLIENT_PORT = LAYOUT.field("client_port");
        public static final Field VIP_PORT = LAYOUT.field("vip_port");
        public static final Field TARGET_PORT = LAYOUT.field("target_port");
        public static final Field PROTOCOL = LAYOUT.field("protocol");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field PROXY = LAYOUT.field("proxy");
        public static final Field INDEX = LAYOUT.field("index");
        public static final Field TARGET_FAMILY = LAYOUT.field("target_family");

        private FlowEnds() {}
    }

    public static final class FailureKey {
        public static final Layout LAYOUT = Layout.of("failure_key");
        public static final Field PROXY = LAYOUT.field("proxy");
        public static final Field TARGET = LAYOUT.field("target");
        public static final Field KIND = LAYOUT.field("kind");

        private FailureKey() {}
    }

    public static final class Failure {
        public static final Layout LAYOUT = Layout.of("failure");
        public static final Field TIME = LAYOUT.field("time");
        public static final Field KIND = LAYOUT.field("kind");
        public static final Field REASON = LAYOUT.field("reason");

        private Failure() {}
    }

    public static final class TraceFilter {
        public static final Layout LAYOUT = Layout.of("trace_filter");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field MASK = LAYOUT.field("mask");
        public static final Field TARGET = LAYOUT.field("target");
        public static final Field PROXY = LAYOUT.field("proxy");
        public static final Field TARGET_PORT = LAYOUT.field("target_port");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field TARGET_FAMILY = LAYOUT.field("target_family");

        private TraceFilter() {}
    }

    /** A traced frame, captured both before and after the data path processed it. */
    public static final class Trace {
        public static final Layout LAYOUT = Layout.of("trace");
        public static final Field TIME = LAYOUT.field("time");
        public static final Field INTERFACE = LAYOUT.field("interface");
        public static final Field LENGTH_IN = LAYOUT.field("length_in");
        public static final Field LENGTH_OUT = LAYOUT.field("length_out");
        public static final Field HOOK = LAYOUT.field("hook");
        public static final Field VERDICT = LAYOUT.field("verdict");
        public static final Field REASON = LAYOUT.field("reason");
        public static final Field IN = LAYOUT.field("in");
        public static final Field OUT = LAYOUT.field("out");

        private Trace() {}
    }

    /** The input and output of {@code weir explain}: a connection, and how the data path would handle it. */
    public static final class Question {
        public static final Layout LAYOUT = Layout.of("question");
        public static final Field NAME = LAYOUT.field("name");
        public static final Field WILDCARD = LAYOUT.field("wildcard");
        public static final Field INTERFACE = LAYOUT.field("interface");
        public static final Field REASON = LAYOUT.field("reason");
        public static final Field GROUP_OFFSET = LAYOUT.field("group_offset");
        public static final Field GROUP_SIZE = LAYOUT.field("group_size");
        public static final Field HOP_INTERFACE = LAYOUT.field("hop_interface");
        public static final Field AGE = LAYOUT.field("age");
        public static final Field IDLE = LAYOUT.field("idle");
        public static final Field STATE = LAYOUT.field("state");
        public static final Field OWNER = LAYOUT.field("owner");
        public static final Field IS_OVER = LAYOUT.field("is_over");
        public static final Field CHOICE = LAYOUT.field("choice");
        public static final Field SOURCE = LAYOUT.field("source");
        public static final Field NEXT_HOP = LAYOUT.field("next_hop");
        public static final Field SOURCE_PORT = LAYOUT.field("source_port");
        public static final Field NEXT_HOP_FAMILY = LAYOUT.field("next_hop_family");
        public static final Field NAMED = LAYOUT.field("named");

        private Question() {}
    }
}
