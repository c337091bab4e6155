package io.weir.testing;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

@KernelTest
class RunTest {

    @Test
    void the_harmless_error_that_ip_link_prints_while_a_namespace_is_being_created_is_removed_from_its_output() {
        String output = Run.command("unshare", "--mount", "--net", "sh", "-ec", """
                mount -t tmpfs none /run
                ip netns add peer
                ip link add near type veth peer name far netns peer
                touch /run/netns/half-created
                ip -o link show dev near""");

        assertThat(output).hasLineCount(1).contains("near@");
    }
}
