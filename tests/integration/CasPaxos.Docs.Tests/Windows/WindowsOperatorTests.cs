using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>An operator's Windows laptop under Wine. Its <c>caspaxos</c> manages servers that run on Linux.</summary>
[Collection(CommandTests.OneAtATime)]
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class WindowsOperatorTests : IDisposable
{
    /// <summary>"try" expects an exit code and a text of a command. "node" starts a silo on Linux.</summary>
    private const string Setup =
        """
        try() {
            local code=0; caspaxos "${@:3}" >said 2>&1 || code=$?
            [ $code = "$1" ] && { [ -z "$2" ] || grep -qi -e "$2" said; } || { echo "${*:3}: $code"; cat said; }
        }
        await() { for _ in $(seq 1200); do grep -qs -e "$1" "$2" && return; sleep .1; done; cat "$2"; exit 1; }
        node() {
            dotnet "$bin/caspaxos-silo.dll" run --CasPaxos:Cluster:Node="$1" --CasPaxos:Cluster:DataDirectory="$2" \
                --Silo:SiloPort=$((${1##*:} + 1)) --Silo:GatewayPort=$((${1##*:} + 2)) \
                --Silo:HttpUrl=http://127.0.0.1:$((${1##*:} + 3)) "${@:3}" >"$2.log" 2>&1 &
            await "${1##*:}" "$2.log"
        }

        """;

    private readonly TestScope _scope = new();
    private readonly WindowsMachine _machine;
    private readonly int _port;

    public WindowsOperatorTests() => (_machine, _port) = (_scope.AddServer(new WindowsMachine()), _scope.NextPorts(10));

    public void Dispose() => _scope.Dispose();

    [Fact]
    public Task TLS_reaches_a_node_and_a_gateway_and_refuses_another_authority()
    {
        ExampleCompiler.EmitPlain(WineTls.StartupHook, _machine.PathOf("hook.dll"));
        _machine.Variables["hook"] = _machine.WindowsPathOf("hook.dll");
        return RunAsync(
            $$"""
            {{WineTls.IssueCertificates}}
            sed 's/$/\r/' ca.crt | iconv -t UTF-16 >'ж ca.crt'
            url=https://127.0.0.1:{{_port}} gateway=127.0.0.1:{{_port + 2}}; unset CASPAXOS_DIRECT
            node $url a --CasPaxos:Cluster:Nodes:0=$url --Silo:Tls:CertificatePath=silo.crt --Silo:Tls:SiloName=silo \
                --Silo:Tls:CertificateKeyPath=silo.key --Silo:Tls:AuthorityPath=ca.crt \
                --Silo:Tls:RequireClientCertificate=false # .NET sends one when Windows asks, and Wine never asks.
            export CASPAXOS_TLS_CERTIFICATE='ж key.pfx' CASPAXOS_TLS_PASSWORD=secret CASPAXOS_TLS_HOST=silo
            export DOTNET_STARTUP_HOOKS=$hook
            try 0 replica init --direct $url --tls-ca 'ж ca.crt'
            try 0 '' put ü Grüße --direct $url --tls-ca 'ж ca.crt'
            await 'gateway at' a.log
            try 0 Grüße get ü --gateway $gateway --tls-ca 'ж ca.crt'
            try 6 certificate get ü --direct $url --tls-ca other.crt
            """);
    }

    [Fact]
    public Task The_members_can_be_changed() => RunAsync(
        $$"""
        b=http://127.0.0.1:{{_scope.NextPorts(10)}} c=http://127.0.0.1:{{_scope.NextPorts(10)}}
        node "$CASPAXOS_DIRECT" a; try 0 replica init; try 0 '' put ü Grüße
        node $b b --CasPaxos:Cluster:Nodes:1=$b; node $c c --CasPaxos:Cluster:Nodes:1=$c
        try 0 paused cluster auto pause --for 2h
        try 0 "$b" cluster add --with $b --accept-risk --reason 'für Журнал'
        try 0 'prepare needs 1' cluster quorums --prepare 1 --accept 2 --accept-risk
        try 0 "$c" cluster move-to embedded --slot 1 --with $c --accept-risk --dry-run
        try 0 "$c" cluster replace --slot 1 --with $c --accept-risk
        try 0 localhost cluster readdress --slot 2 --to ${c/127.0.0.1/localhost}
        try 0 weight cluster weights 2 1 --accept-risk --dry-run
        try 0 '1 replica' cluster remove --slot 2 --accept-risk
        try 0 'für Журнал' cluster history
        try 0 '' cluster watch; try 0 '' cluster resume; try 2 change cluster abort
        try 2 '' cluster grow --dry-run; try 2 '' cluster drain --team 0 --dry-run
        try 0 Grüße get ü
        """);

    [Fact]
    public Task Values_logs_and_fences_can_be_changed() => RunAsync(
        """
        node "$CASPAXOS_DIRECT" a; try 0 replica init; try 0 '' put ü Grü
        try 0 '' cas ü Grüß --etag "$(tr -d '\r' <said)"; try 0 '' append ü e; try 0 Grüße get ü
        try 0 '' log append жур eins; try 0 жур log list; try 0 '' log show жур
        try 0 eins log follow жур --from 0 --count 1; try 0 '' log delete жур
        caspaxos elect büro ich >term 2>errors & await @ term
        try 0 '' fence ü --fence "$(tr -d '\r' <term)"; try 2 fence put ü x
        try 0 '' session list --json; try 0 '' session end "$(grep -oP '"id":"\K[^"]*' said)"; wait $! || true
        try 0 '' unfence --prefix ü --existing; try 0 '' put ü x
        try 0 '' parts collect; try 0 '' parts resume
        """);

    [Fact]
    public async Task The_grains_of_an_application_can_be_managed_and_copied_to_PostgreSQL_and_back()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync();
        await server.ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));

        // Wine 8 cannot derive the key of a SCRAM login.
        await File.WriteAllTextAsync($"{server.DataFolder}/pg_hba.conf", "host all all 127.0.0.1/32 password");
        await server.ReloadAsync();
        _machine.Variables["database"] = server.ConnectionString();
        ExampleCompiler.Emit(Application, _machine.PathOf("Example.dll"));

        await RunAsync(
            $$"""
            ln -s "$bin"/*.dll "$bin/runtimes" .
            for kind in deps runtimeconfig; do cp "$bin/CasPaxos.Docs.Tests.$kind.json" Example.$kind.json; done
            CasPaxos__Cluster__Node=$CASPAXOS_DIRECT CasPaxos__Cluster__DataDirectory=data \
                dotnet Example.dll {{_port + 1}} >app.log 2>&1 &
            try 0 replica init; await 'is stored' app.log
            try 0 visitor state-versions; try 0 '' backup ж.jsonl
            try 0 30 expiry status; try 0 '' expiry preview; try 0 '' expiry pause; try 0 '' expiry resume
            try 0 news streams show; try 0 '' streams stuck; try 0 '' streams dead-letters
            try 3 '' streams skip 3-c5f0e19a27b44; try 3 '' streams move 3-c5f0e19a27b44 --to 0
            try 3 '' streams resend 3-1042; try 3 '' streams discard 3-1042
            try 0 '' durable-jobs list; try 3 '' durable-jobs resume ü
            try 3 '' move-in status; try 3 '' move-in cancel; try 3 '' move-in forget ü
            CASPAXOS_DIRECT= try 9 backup check production --gateway 127.0.0.1:{{_port + 2}}
            try 0 visitor/Jürgen forget --grain visitor/Jürgen --apply
            try 0 visitor/Jürgen undo ж.jsonl --grain visitor/Jürgen --apply
            caspaxos mirror-adonet --to "$database" --service-id default >mirror 2>&1 & await Current mirror
            export CASPAXOS_DIRECT=$database
            try 0 replica init; try 0 '' migrate
            try 0 '2 created.*0 unmapped' import-adonet --from "$database" --state visits=visitor:string
            try 0 Jürgen sql 'select grain_key from states'
            """);
    }

    private static string Application => """
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;

        var (builder, port) = (Host.CreateApplicationBuilder(), int.Parse(args[0]));
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(System.Net.IPAddress.Loopback, port, port + 1)
            .UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"))
            .AddCasPaxosGrainStorageAsDefault(options => options.ExpireAfter = TimeSpan.FromDays(30))
            .AddCasPaxosStreams("news"));
        using var host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IVisitor>("Jürgen").VisitAsync();
        Console.WriteLine("The visit is stored.");
        await host.WaitForShutdownAsync();

        public interface IVisitor : IGrainWithStringKey
        {
            Task VisitAsync();
        }

        public sealed class Visitor([PersistentState("visits")] IPersistentState<List<int>> visits) : Grain, IVisitor
        {
            public async Task VisitAsync()
            {
                await visits.WriteStateAsync();
                await this.GetStreamProvider("news").GetStream<int>(StreamId.Create("visits", "ü")).OnNextAsync(1);
            }
        }
        """;

    private async Task RunAsync(string script)
    {
        Skip.For(WindowsMachine.SkipReason);
        await _machine.InstallAsync("caspaxos", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"));
        var variables = _machine.Variables;
        variables["bin"] = AppContext.BaseDirectory;
        variables["CASPAXOS_DIRECT"] = variables["CasPaxos__Cluster__Nodes__0"] = $"http://127.0.0.1:{_port}";
        variables["CASPAXOS_SECRET"] = variables["CasPaxos__Cluster__ClusterSecrets__0"] = TestNodes.ClusterSecret;
        variables["CASPAXOS_ALLOW_SHARED_SERVER"] = variables["CasPaxos__Cluster__AllowSharedServer"] = "true";

        var complaints = await _machine.RunAsync(Setup + script);

        Assert.True(complaints is "", complaints);
    }
}
