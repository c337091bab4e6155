package io.weir.lab;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.testing.BpfElf;
import io.weir.testing.BuiltProgram;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests an upgrade in which the kernel rejects the new version's BPF programs. The test stops the running node, and
 * then starts a copy of Weir that contains an invalid BPF instruction.
 */
abstract class RejectedProgramCases {

    private static final String KERNEL_VERSION = System.getProperty("os.version");
    private static final String CURL_API = "curl -sS --noproxy '*' http://127.0.0.1:8081/api/v1/";
    private static final byte[] HELLO = EchoConnection.clientHello("a.test", 0);
    private static final Path JAR = builtJar();

    private final Site site;
    private final Weir weir;
    private final Program oldNode;

    RejectedProgramCases(Site site, Weir weir, Program oldNode) {
        this.site = site;
        this.weir = weir;
        this.oldNode = oldNode;
    }

    @Test
    void a_bpf_program_rejected_by_the_kernel_disables_only_the_proxies_that_need_it() throws IOException {
        Host lb = site.balancer();
        NamedEchoServer.start(site.serverHost(1), "default", 7000);
        NamedEchoServer.start(site.serverHost(1), "named", 7001);
        weir.reconfigure(configuration(weir));
        String file = lb.lab().write("upgraded.edn", configuration(weir)).toString();
        try (EchoConnection connection = EchoConnection.open(site.client(), Site.VIP_V4, 443)) {
            assertThat(connection.sendAndReadName(HELLO)).isEqualTo("named");
            oldNode.stop();

            corruptProgram(lb.lab(), "weir_hello", "weir_hello");
            Program node = startWithInvalidPrograms("run", "-c", file);
            node.awaitLine(line -> line.contains(" ready: "));
            assertThat(node.awaitLine(line -> line.contains("outage program_refused")))
                    .contains("https", rejectionMessage("weir_hello"));
            connection.exchange();
            assertThat(lb.run(CURL_API + "status")).contains("program_refused", rejectionMessage("weir_hello"));
            assertThat(lb.run(CURL_API + "proxies/web/sni-routes --json '{\"sni-hostname\": \"b.test\","
                            + " \"target\": {\"ip\": \"10.80.1.2\", \"port\": 7001}}'"))
                    .contains("no SNI routes can be added to web", rejectionMessage("weir_hello"));
            assertThat(EchoConnection.respondingServer(site.client(), Site.VIP_V4, 80, HELLO))
                    .isEqualTo("default");
            assertThat(site.client().run("nc -z -w 1 " + Site.VIP_V4 + " 443 || echo unanswered"))
                    .contains("unanswered");
            node.stop();

            corruptProgram(lb.lab(), "weir_tc", "weir_egress");
            Program check = startWithInvalidPrograms("check", file);
            Program doctor = startWithInvalidPrograms("doctor", file);
            Program.Exit run = startWithInvalidPrograms("run", "-c", file).awaitExit();
            assertThat(run.status()).isNotZero();
            assertThat(String.join("\n", run.errors())).contains(rejectionMessage("weir_egress"), "R9 !read_ok");
            assertThat(doctor.awaitExit().status()).isEqualTo(1);
            assertThat(List.of(check.awaitSuccess(), doctor.awaitExit().output()))
                    .allSatisfy(lines -> assertThat(String.join("\n", lines))
                            .contains(
                                    "weir cannot start: " + rejectionMessage("weir_egress"),
                                    "cannot be served (https): " + rejectionMessage("weir_hello")));
            connection.exchange();
        }
    }

    private static String rejectionMessage(String program) {
        return "this kernel, " + KERNEL_VERSION + ", refuses the program " + program
                + " (EACCES): install a newer weir";
    }

    /**
     * Corrupts a BPF program in a copy of weir.jar. Repeated calls modify the same copy.
     *
     * <p>The copy keeps the original's size and modification time, so that the JVM still accepts Weir's class data
     * sharing archive.
     */
    private static void corruptProgram(Lab lab, String object, String program) throws IOException {
        Path copy = lab.file("refused.jar");
        byte[] jar = Files.readAllBytes(Files.exists(copy) ? copy : JAR);
        byte[] valid = ObjectFiles.read(object);
        int offset = new String(jar, ISO_8859_1).indexOf(new String(valid, ISO_8859_1));
        assertThat(offset)
                .as("the offset of %s in the uncompressed %s", object, JAR)
                .isPositive();
        ByteBuffer.wrap(jar).put(offset, new BpfElf(valid).withInvalidProgram(program));
        Files.setLastModifiedTime(Files.write(copy, jar), Files.getLastModifiedTime(JAR));
    }

    /**
     * Starts Weir with the corrupted JAR from {@link #corruptProgram}. That JAR is bind-mounted over weir.jar in a private
     * mount namespace.
     */
    private Program startWithInvalidPrograms(String... arguments) {
        String mount =
                "mount --bind '%s' '%s' && exec \"$@\"".formatted(site.lab().file("refused.jar"), JAR);
        return weir.start(List.of("unshare", "--mount", "--propagation=private", "sh", "-c", mount, "sh"), arguments);
    }

    /** Returns the path of weir.jar, which is the first entry on Weir's class path. */
    private static Path builtJar() {
        List<String> command = BuiltProgram.command();
        return Path.of(command.get(command.indexOf("-cp") + 1).split(":")[0]);
    }

    private static String configuration(Weir weir) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["front"] :address "%1$s" :port 80}
                            :default-target {:ip "10.80.1.2" :port 7000}}
                           {:name "https" :listen {:interfaces ["front"] :address "%1$s" :port 443}
                            :default-target {:ip "10.80.1.2" :port 7000}
                            :sni-routes [{:sni-hostname "a.test" :target {:ip "10.80.1.2" :port 7001}}]}]
                 :settings {:pin-path "%2$s" :admin-api {:enabled true}}}
                """.formatted(Site.VIP_V4, weir.pinPath());
    }
}
