using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>
/// No option of a driver changes what a replica reads. Npgsql has no such options: the types of its columns are fixed.
/// </summary>
public abstract class DriverOptionSuite(FailingServers servers) : FailureSuite(servers)
{
    private static readonly string[] OfMySqlConnector =
    [
        "GuidFormat=Binary16", "GuidFormat=TimeSwapBinary16", "GuidFormat=LittleEndianBinary16", "GuidFormat=Char32",
        "OldGuids=true;UseAffectedRows=true;TreatTinyAsBoolean=false;UseCompression=true;NoBackslashEscapes=true",
    ];

    private static readonly string[] OfOracle =
    [
        "OldGuids=true;UseAffectedRows=true", "TreatBlobsAsUTF8=true", "RespectBinaryFlags=false",
        "FunctionsReturnString=true", "AllowBatch=false;CharSet=latin1",
    ];

    public static TheoryData<int> Options => [.. Enumerable.Range(0, 5)];

    [Theory]
    [MemberData(nameof(Options))]
    public async Task With_any_options_values_stay_as_they_are_and_an_old_dump_is_refused(int options)
    {
        const string Value = "sixteen '\\ü byte"; // As long as a GUID, like the key.
        var isOracles = WithDriver($"Invariant={Testing.MariaDbServer.Invariant}").EndsWith("MySqlClient");
        var cluster = await StartThreeAsync($";{(isOracles ? OfOracle : OfMySqlConnector)[options]}");
        await cluster.AcceptorOf().AcceptAsync(Value, B(1), Value);
        var loadAsync = await Admin.DumpAsync(Database);

        var reader = (await OpenAsync()).AcceptorOf();
        var page = await reader.ScanAsync(new(1, "s", null, 9) { WithValues = true }, default);
        await HeardAsync(cluster, at: 1);
        cluster.Dispose();
        await loadAsync();

        Assert.Equal(Value, Assert.Single(page.Rows).Key.Text);
        Assert.Equal(Bytes(Value).ToArray(), page.Rows[0].Value.ToArray());
        await RefusedAsync((await OpenAsync()).AcceptorOf(), "lost promises", mayServe: true);
    }
}

[Trait("Category", "Slow")]
public sealed class DriverOptionOnMariaDb(MariaDbServers servers)
    : DriverOptionSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class DriverOptionOnMySql(MySqlServers84 servers)
    : DriverOptionSuite(servers), IClassFixture<MySqlServers84>;

public sealed class DriverOptionOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : DriverOptionSuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class DriverOptionOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : DriverOptionSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
