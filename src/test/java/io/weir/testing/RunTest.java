package io.weir.testing;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

@KernelTest
class RunTest {

    @Test
    void a_half_created_network_namespace_adds_no_error_line_to_the_captured_output_of_ip_link() {
        String output = Run.command("unshare", "--mount", "--net", "sh", "-ec", """
                mount -t tmpfs none /run
                ip netns add peer
                ip link add near type veth peer name far netns peer
                touch /run/netns/half-created
                ip -o link show dev near""");

        assertThat(output).hasLineCount(1).contains("near@");
    }
}
