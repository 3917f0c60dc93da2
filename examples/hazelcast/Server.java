import com.hazelcast.config.Config;
import com.hazelcast.config.JoinConfig;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** What both versions share: the settings of a member, and HTTP for {@code /OPERATION/PROCESS/KEY/NUMBER/NUMBER}. */
abstract class Server {
    /** The result of an operation that the state of its object refuses. */
    static final Object REFUSED = new Object();

    /** A lock belongs to a thread, so each client has its own. */
    private final Map<String, ExecutorService> threads = new ConcurrentHashMap<>();

    /** Returns the result, which is null if there is none. */
    abstract Object perform(String operation, String key, List<Long> numbers);

    static Config config() {
        Config config = new Config()
            .setProperty("hazelcast.phone.home.enabled", "false")
            .setProperty("hazelcast.wait.seconds.before.join", "0")
            // With the defaults, a partition would have to last for minutes.
            .setProperty("hazelcast.heartbeat.interval.seconds", "1")
            .setProperty("hazelcast.max.no.heartbeat.seconds", "3")
            .setProperty("hazelcast.merge.first.run.delay.seconds", "1")
            .setProperty("hazelcast.merge.next.run.delay.seconds", "1");
        config.getNetworkConfig().getInterfaces().setEnabled(true).addInterface(System.getenv("QUORATE_IP"));
        JoinConfig join = config.getNetworkConfig().getJoin();
        join.getMulticastConfig().setEnabled(false);
        join.getTcpIpConfig().setEnabled(true).addMember(System.getenv("QUORATE_PEERS"));
        return config;
    }

    void serve() throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(8000), 64);
        server.setExecutor(Executors.newCachedThreadPool());
        server.createContext("/", this::answer);
        server.start();
    }

    private void answer(HttpExchange exchange) throws IOException {
        String[] path = exchange.getRequestURI().getPath().split("/");
        List<Long> numbers = new ArrayList<>();
        for (int place = 4; place < path.length; place++) {
            numbers.add(Long.valueOf(path[place]));
        }
        ExecutorService thread = threads.computeIfAbsent(path[2], process -> Executors.newSingleThreadExecutor());
        int status;
        Object result;
        try {
            result = thread.submit(() -> perform(path[1], path[3], numbers)).get();
            status = result == REFUSED ? 409 : 200;
        } catch (ExecutionException | InterruptedException error) {
            result = error.getCause();
            status = 500;
        }
        byte[] body = String.valueOf(result).getBytes();
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }
}
