using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Registers;

namespace CasPaxos.Coordination.Tests;

/// <summary>Rule 26.</summary>
public sealed class FenceTests : MemoryCluster
{
    [Theory]
    [InlineData("5@lock", true)]
    [InlineData("6@lock", true)]
    [InlineData("4@lock", false)]
    [InlineData("6@other", false)]
    [InlineData(null, false)]
    public async Task A_fence_admits_only_the_same_or_a_later_holder_of_its_lock(string? token, bool isAdmitted)
    {
        await With("5@lock").PutAsync(Key, Bytes(1));

        foreach (var change in new Change[] { new Change.Increment(1), new Change.Delete(null), new Change.Unfence() })
        {
            var outcome = await With(token).ExecuteAsync(Key, change);
            Assert.True(isAdmitted ? outcome is Outcome.Applied : IsFenced(outcome), $"{outcome}");
        }

        Assert.Equal(isAdmitted, !IsFenced(await Registers.PutAsync(Key, Bytes(2))));
        Assert.IsType<Outcome.Applied>(await Registers.GetAsync(Key));
    }

    [Fact]
    public async Task A_fence_outlasts_deletion_and_erasure_and_needs_no_value()
    {
        Assert.False((await With("5@lock").Register<int>(Key).ReadFencedAsync()).Exists);

        Assert.Equal(ErasureResult.Live, await Registers.EraseAsync(Key));
        Assert.Equal(0, (await Registers.EraseDeletedAsync("", TimeSpan.FromHours(1))).TooYoung);
        Assert.True(IsFenced(await With("4@lock").CreateAsync(Key, Bytes(1))));
    }

    [Fact]
    public async Task A_retry_finds_its_own_change_behind_a_later_fence()
    {
        var write = new Operation(new(Guid.NewGuid()), new Change.Increment(1));
        await With("5@lock").ExecuteAsync(Key, write, null);
        await With("6@lock").IncrementAsync(Key);

        var retried = await With("5@lock").ExecuteAsync(Key, write.Retry(Position.Start), null);

        Assert.True(retried is Outcome.Applied { Recovered: true });
    }

    [Fact]
    public async Task A_typed_register_throws_instead_of_reporting_success_or_trying_forever()
    {
        await With("5@lock").PutAsync(Key, Bytes(1));
        var register = Registers.Register<int>(Key);

        await Assert.ThrowsAsync<RegisterFencedException>(() => register.WriteAsync(2));
        await Assert.ThrowsAsync<RegisterFencedException>(() => register.UpdateAsync(_ => 2));
        await Assert.ThrowsAsync<InvalidOperationException>(() => register.ReadFencedAsync());
    }

    [Fact]
    public async Task Any_name_survives_the_text_of_a_token_and_a_record()
    {
        var token = new FencingToken("a/b @%41\n\0ü😀", long.MaxValue);
        await With($"{token}").PutAsync(Key, Bytes(1));

        Assert.Equal(token, ((Outcome.Applied)await Connect(Acceptors).GetAsync(Key)).Fence);
        Assert.All(["", "1", "0@a", "-1@a", "1@", "1@a@b"], text => Assert.False(FencingToken.TryParse(text, out _)));
    }

    private static bool IsFenced(Outcome outcome) => outcome is Outcome.Refused { Reason: RefusalReason.Fenced };

    private IRegisterClient With(string? token) =>
        token is null ? Registers : Registers.WithToken(FencingToken.Parse(token));
}
