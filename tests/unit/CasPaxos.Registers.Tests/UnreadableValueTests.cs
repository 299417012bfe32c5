using System.Collections.ObjectModel;
using System.Text;

namespace CasPaxos.Registers.Tests;

/// <summary>A typed register never replaces its value with one that it could not read.</summary>
public sealed class UnreadableValueTests
{
    private static readonly RegisterKey Key = new("order/1");

    private readonly RegisterClient _client = new Cluster().Client();

    [Fact]
    public Task A_class_without_a_usable_constructor_is_refused() =>
        AssertRefusedAsync(new TwoWays(1), nameof(TwoWays));

    [Fact]
    public Task A_constructor_whose_parameter_fits_no_member_is_refused() =>
        AssertRefusedAsync(new OtherName(1), nameof(OtherName));

    [Fact]
    public Task A_collection_that_cannot_be_created_is_refused() =>
        AssertRefusedAsync(new Order(new([1]), null), "ReadOnlyCollection");

    [Fact]
    public async Task Each_value_is_checked_because_an_empty_member_hides_its_class()
    {
        var register = _client.Register<Order>(Key);
        var etag = await register.WriteAsync(new(null, null));

        var refusal = await Assert.ThrowsAsync<NotSupportedException>(
            () => register.UpdateAsync(seen => seen.Value! with { Payment = new(1) }));

        Assert.Contains(nameof(TwoWays), refusal.Message, StringComparison.Ordinal);
        Assert.Equal(new RegisterState<Order>(new(null, null), etag), await register.ReadAsync());
    }

    [Fact]
    public async Task A_serializer_of_the_application_throws_its_own_exception_before_the_write()
    {
        var register = _client.Register(Key, new GuidText());
        var etag = await register.WriteAsync($"{Guid.Empty}");

        await Assert.ThrowsAsync<FormatException>(() => register.WriteAsync("no GUID"));

        Assert.Equal(etag, (await register.ReadAsync()).ETag);
    }

    [Fact]
    public async Task A_write_whose_condition_fails_returns_the_current_state_whatever_its_value_is()
    {
        var (register, unreadable) = (_client.Register<Order>(Key), new Order(null, new(1)));
        var outdated = await register.WriteAsync(new(null, null));
        var current = new RegisterState<Order>(new(null, null), await register.WriteAsync(new(null, null)));

        Assert.Equal(new(false, current), await register.TryCreateAsync(unreadable));
        Assert.Equal(new(false, current), await register.TryWriteAsync(unreadable, outdated));

        await register.TryDeleteAsync();
        Assert.Equal(new(false, default), await register.TryWriteAsync(unreadable, current.ETag));
        await Assert.ThrowsAsync<NotSupportedException>(() => register.TryWriteAsync(unreadable, ETag.Absent));
    }

    private async Task AssertRefusedAsync<T>(T value, string culprit)
    {
        var (register, text) = (_client.Register<T>(Key), _client.Register<string>(Key));
        await AssertNamesAsync(register.TryCreateAsync(value));
        Assert.False((await text.ReadAsync()).Exists);

        var etag = await text.WriteAsync("sound");
        await AssertNamesAsync(register.WriteAsync(value));
        await AssertNamesAsync(register.TryWriteAsync(value, etag));
        Assert.Equal(new RegisterState<string>("sound", etag), await text.ReadAsync());

        async Task AssertNamesAsync(Task write)
        {
            var refusal = await Assert.ThrowsAsync<NotSupportedException>(() => write);
            Assert.All(
                [typeof(T).Name, culprit, Key.Text, "Nothing was written", "[JsonConstructor]"],
                part => Assert.Contains(part, refusal.Message, StringComparison.Ordinal));
        }
    }

    private sealed record Order(ReadOnlyCollection<int>? Items, TwoWays? Payment);

    private sealed class TwoWays
    {
        public TwoWays(int amount) => Amount = amount;

        public TwoWays(string amount) => Amount = amount.Length;

        public int Amount { get; set; }
    }

    private sealed class OtherName(int cents)
    {
        public int Amount { get; set; } = cents;
    }

    private sealed class GuidText : IRegisterSerializer<string>
    {
        public ReadOnlyMemory<byte> Serialize(string value) => Encoding.UTF8.GetBytes(value);

        public string Deserialize(ReadOnlyMemory<byte> bytes) => $"{Guid.Parse(Encoding.UTF8.GetString(bytes.Span))}";
    }
}
