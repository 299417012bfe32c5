using CasPaxos.Changes;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Client.Tests;

/// <summary>Tools read and replace a state that expiry has renewed, and which so shows an earlier ETag.</summary>
public sealed class RenewedStateTests
{
    private static readonly RegisterKey Key = new("grains/shop/basket/1/cart");

    private readonly RegisterClient _registers = new(
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]),
        [new MemoryAcceptor(), new MemoryAcceptor(), new MemoryAcceptor()],
        options: new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) });

    [Fact]
    public async Task A_value_that_is_read_and_written_back_has_neither_the_former_ETag_nor_the_stamp()
    {
        var own = await StoreRenewedAsync();

        var outcome = await LargeValues.CompleteAsync(_registers, Key, await _registers.GetAsync(Key), default);
        var read = Assert.IsType<Outcome.Applied>(outcome).Current;
        var written = await ApplyAsync(new Change.CompareAndSwap(read.ETag, read.Payload));

        var stored = LargeValue.Open(await ApplyAsync(new Change.Read()));
        Assert.Equal(own, read.ETag);
        Assert.Equal("cart"u8.ToArray(), read.Payload.ToArray());
        Assert.Equal((written.ETag, false), (stored.ETag, stored.Mark.IsSet));
    }

    [Fact]
    public async Task A_large_value_is_read_with_the_ETag_that_a_deletion_expects()
    {
        var large = new byte[LargeValues.InlineBytes + 1];
        await LargeValues.WriteAsync(_registers, Key, ETag.Absent, large, default);
        var stored = LargeValue.Open(await ApplyAsync(new Change.Read()));
        await ApplyAsync(new Change.Put(new ExpiryMark(7, 3600, 123).Attach(stored, stored.ETag)));

        var outcome = await LargeValues.CompleteAsync(_registers, Key, await _registers.GetAsync(Key), default);

        var read = Assert.IsType<Outcome.Applied>(outcome).Current;
        Assert.Equal(large.Length, read.Payload.Length);
        await ApplyAsync(new Change.Delete(read.ETag));
    }

    [Fact]
    public async Task A_first_value_whose_parts_are_still_uploaded_is_absent()
    {
        await ApplyAsync(new Change.Put(LargeValue.Placeholder));

        var outcome = await LargeValues.CompleteAsync(_registers, Key, await _registers.GetAsync(Key), default);

        Assert.False(Assert.IsType<Outcome.Applied>(outcome).Current.Exists);
    }

    [Fact]
    public async Task An_import_overwrites_it_with_a_value_in_parts()
    {
        await StoreRenewedAsync();
        var large = new byte[LargeValues.InlineBytes + 1];

        var outcome = await StateWrites.CreateAsync(_registers, Key, large, isDryRun: false, default);
        var seen = Assert.IsType<Outcome.Refused>(outcome).Current.ETag;
        var written = await LargeValues.WriteAsync(_registers, Key, seen, large, default);

        Assert.IsType<Outcome.Applied>(written);
        Assert.Equal(large.Length, LargeValue.Open(await ApplyAsync(new Change.Read())).Length);
    }

    /// <returns>The register's own ETag.</returns>
    private async Task<ETag> StoreRenewedAsync()
    {
        ReadOnlyMemory<byte> value = "cart"u8.ToArray();
        var shown = (await ApplyAsync(new Change.Put(value))).ETag;
        return (await ApplyAsync(new Change.Put(new ExpiryMark(7, 3600, 123).Attach(value, shown)))).ETag;
    }

    private async Task<Snapshot> ApplyAsync(Change change) =>
        Assert.IsType<Outcome.Applied>(await _registers.ExecuteAsync(Key, change)).Current;
}
