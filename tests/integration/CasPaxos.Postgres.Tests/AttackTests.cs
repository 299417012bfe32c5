using System.Globalization;
using CasPaxos.Changes;
using CasPaxos.Registers;
using Npgsql;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>
/// Attacks by somebody who has an application's password and does not use the library. The registers stay usable for
/// everybody else.
/// </summary>
[Collection(SharedServer.Name)]
public sealed class AttackTests(SharedServer shared) : IAsyncLifetime
{
    private static readonly RegisterKey Key = new("k");

    private TestAcceptor _owner = null!;
    private NpgsqlDataSource _attacker = null!;
    private RegisterClient _client = null!;
    private string _incarnation = null!;

    public async ValueTask InitializeAsync()
    {
        if (CasPaxos.Testing.PostgresBinaries.SkipReason is not null)
        {
            return;
        }

        _owner = await shared.NewAcceptorAsync();
        _attacker = NpgsqlDataSource.Create(await shared.NewLoginAsync(_owner, "attacker", "caspaxos_acceptor"));
        _incarnation = $"'{_owner.Acceptor.Identity.Incarnation}'";
        _client = new RegisterClient(_owner.Configuration, [_owner.Acceptor]);
        await PutAsync("before");
    }

    public async ValueTask DisposeAsync()
    {
        if (_owner is not null)
        {
            await _attacker.DisposeAsync();
            await _owner.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_live_register_cannot_be_erased_by_an_acceptors_login_nor_by_an_erasers()
    {
        Need();
        var accepted = (await _owner.RowAsync("k"))!.Accepted;
        var erase = $"SELECT reply FROM caspaxos.erase({_incarnation}, 1, '{{k}}', '{{{accepted.Counter}}}', "
            + $"ARRAY['{accepted.Proposer.Value}'::uuid], '{{1}}')";

        var denied = await Assert.ThrowsAsync<PostgresException>(() => AttackAsync(erase));
        await _owner.ExecuteAsync("GRANT caspaxos_eraser TO attacker");
        var kept = await AttackAsync(erase);

        Assert.Equal(PostgresErrorCodes.InsufficientPrivilege, denied.SqlState);
        Assert.Equal(6, kept);
        await AssertUsableAsync();
    }

    [Theory]
    [InlineData("accept_one({0}, 1, 'k', 9223372036854775807, {1}, 'x', 0, {1})")]
    [InlineData("accept_one({0}, 1, 'k', 64000000000000000, {1}, 'x', 9223372036854775807, {1})")]
    [InlineData("accept_many({0}, 1, '{{k}}', '{{9223372036854775806}}', ARRAY[{1}], '{{x}}')")]
    [InlineData("accept_one({0}, 1, 'new', 9223372036854775807, {1}, 'x', 0, {1})")]
    [InlineData("write({0}, 1, '{{k}}', '{{9223372036854775807}}', ARRAY[{1}], '{{NULL}}', '{{0}}', ARRAY[{1}])")]
    [InlineData("write({0}, 1, '{{a,k}}', '{{1,9223372036854775807}}', ARRAY[{1},{1}], '{{x,x}}', '{{0,0}}', "
        + "ARRAY[{1},{1}])")]
    [InlineData("write_repeated({0}, 1, '{{k,k}}', '{{1,2}}', ARRAY[{1},{1}], '{{x,x}}', '{{0,9223372036854775807}}', "
        + "ARRAY[{1},{1}])")]
    public async Task A_ballot_that_nobody_could_outbid_is_malformed_and_changes_nothing(string call)
    {
        Need();
        var before = Text(await _owner.RowAsync("k"));

        var attack = string.Format(CultureInfo.InvariantCulture, call, _incarnation, $"'{P2.Value}'::uuid");
        var refusal = await Assert.ThrowsAsync<PostgresException>(
            () => AttackAsync($"SELECT reply FROM caspaxos.{attack}"));

        Assert.Equal("CP003", refusal.SqlState);
        Assert.Contains("malformed", refusal.MessageText, StringComparison.Ordinal);
        Assert.Equal(before, Text(await _owner.RowAsync("k")));
        await AssertUsableAsync();
    }

    [Fact]
    public async Task A_register_at_the_greatest_ballot_that_is_taken_can_be_changed_by_everybody()
    {
        Need();
        var limit = Ballot.CounterLimit(DateTimeOffset.UtcNow);

        var reply = await AttackAsync(
            $"SELECT reply FROM caspaxos.write({_incarnation}, 1, '{{k}}', '{{{limit}}}', ARRAY['{P2.Value}'::uuid], "
            + $"'{{NULL}}', '{{0}}', ARRAY['{P2.Value}'::uuid])");

        Assert.Equal(1, reply);
        await AssertUsableAsync();
    }

    [Fact]
    public async Task An_epoch_that_nobody_has_heard_of_fences_nobody()
    {
        Need();
        string[] calls =
        [
            $"accept_one({_incarnation}, 9223372036854775807, 'k', 1, '{P2.Value}', 'x', 0, '{P2.Value}')",
            $"read_one({_incarnation}, 9223372036854775807, 'k')",
            $"read({_incarnation}, 9223372036854775807, '{{k}}')",
        ];

        foreach (var call in calls)
        {
            Assert.Equal(8, await AttackAsync($"SELECT reply FROM caspaxos.{call}"));
        }

        await AssertUsableAsync();
    }

    [Fact]
    public async Task Advisory_locks_stop_no_writer()
    {
        Need();
        await using var connection = await _attacker.OpenConnectionAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = "SELECT pg_advisory_lock(7161131809004613491)"; // The key that the guard once used.
        await command.ExecuteNonQueryAsync();

        await AssertUsableAsync();
    }

    private static void Need() =>
        Skip.For(CasPaxos.Testing.PostgresBinaries.SkipReason);

    private async Task<object?> AttackAsync(string sql)
    {
        await using var command = _attacker.CreateCommand(sql);
        return await command.ExecuteScalarAsync();
    }

    private async Task PutAsync(string text) =>
        Assert.IsType<Outcome.Applied>(await _client.ExecuteAsync(
            Key, new Operation(new OperationId(Guid.NewGuid()), new Change.Put(Bytes(text))), TimeSpan.FromMinutes(1)));

    /// <summary>Checks that an existing client and a new one can use an old register and a new one.</summary>
    private async Task AssertUsableAsync()
    {
        await PutAsync("after");
        var other = new RegisterClient(_owner.Configuration, [_owner.Acceptor]);
        foreach (var key in new[] { "k", "fresh" })
        {
            var change = new Change.Put(Bytes("by another"));
            Assert.IsType<Outcome.Applied>(await other.ExecuteAsync(
                new RegisterKey(key), new Operation(new OperationId(Guid.NewGuid()), change), TimeSpan.FromMinutes(1)));
        }

        Assert.Null((await _owner.Acceptor.StatusAsync(default)).Problem);
    }
}
