using CasPaxos.Orleans.Storage;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

[Collection(PostgresFixture.Collection)]
public sealed class StateVersionsTests(PostgresFixture postgres)
{
    private const string Prefix = "versioned";

    [Fact]
    public async Task States_of_every_form_are_counted_and_the_exit_code_says_whether_an_upgrade_may_go()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var cluster = await PostgresCluster.OpenAsync(
            postgres.Cluster.ConnectionStrings, PatientOptions.Acceptors);
        var registers = new RegisterClient(
            cluster.Configuration, cluster.Acceptors, options: new() { Timeout = TimeSpan.FromMinutes(1) });
        var hashed = KeyOf("order", new string('k', 2000));
        await StoreAsync(KeyOf("order", "old"), Of(1, 10).Encode());
        await StoreAsync(KeyOf("order", "cleared"), GrainStateRecord.EncodeCleared(null));
        await StoreAsync(KeyOf("order", "packed"), Of(2, 5000).Encode(packs: true));
        await StoreAsync(KeyOf("order", "large"), Of(2, LargeValues.InlineBytes).Encode());
        await StoreAsync(hashed, (Of(2, 10) with { FullName = hashed.FullName }).Encode());
        await StoreAsync(KeyOf("orderline", "1"), Of(3, 10).Encode());
        await StoreAsync(KeyOf("future", "1"), [99, 0]);
        await registers.PutAsync(
            KeyOf("order", "expiring").Register, new ExpiryMark(7, 3600, 1).Attach(Of(2, 10).Encode()));

        await EndsAsync(9, @"order +s +1 +1\nshop +order +s +2 +4\nStates below version 2: 1\.", "OrderGrain");
        await EndsAsync(0, "orderline +s +3 +1", "orderline");
        await EndsAsync(3, "no such states", "ordre");
        await EndsAsync(9, "future/1/s'? is unknown", "future");

        Task StoreAsync(GrainStateKey key, byte[] value) =>
            LargeValues.WriteAsync(registers, key.Register, ETag.Absent, value, default);
    }

    private static GrainStateRecord Of(int version, int bytes) =>
        new(Cleared: false, FullName: null, new byte[bytes]) { Version = version };

    private static GrainStateKey KeyOf(string type, string key) =>
        GrainStateKey.Of(Prefix, "shop", GrainId.Create(type, key), "s");

    private async Task EndsAsync(int exitCode, string pattern, string type)
    {
        var result = await postgres.RunAsync(
            "state-versions", "--key-prefix", Prefix, "--service-id", "shop", "--grain-type", type, "--at-least", "2");
        Assert.Matches(pattern, $"{result}");
        Assert.Equal(exitCode, result.ExitCode);
    }
}
