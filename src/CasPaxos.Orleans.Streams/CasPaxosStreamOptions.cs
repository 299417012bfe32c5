using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Settings of a stream provider; section <c>Orleans:Streaming:{name}</c> with <c>ProviderType</c> <c>CasPaxos</c>.
/// Sizes apply to each queue.
/// </summary>
public sealed class CasPaxosStreamOptions
{
    private const int MiB = 1024 * 1024;

    /// <summary>
    /// The number of queues. It can rise to a multiple, which takes effect when all silos have it, but cannot fall.
    /// Default 4; 1 to 256.
    /// </summary>
    public int Queues { get; set; } = 4;

    /// <summary>The age at which delivered events are deleted. Default 1 day; 0 or more.</summary>
    public TimeSpan RetentionAge { get; set; } = TimeSpan.FromDays(1);

    /// <summary>The most bytes of delivered events that are kept. Default 128 MiB; 0 or more.</summary>
    public long RetentionBytes { get; set; } = 128 * MiB;

    /// <summary>
    /// The backlog at which producers are refused. A stream that is behind counts only against its own producers.
    /// Default 256 MiB; 1 KiB or more.
    /// </summary>
    public long BacklogBytesMax { get; set; } = 256 * MiB;

    /// <summary>
    /// The bytes from the oldest undelivered event on at which all producers are refused, if that is more than
    /// <see cref="BacklogBytesMax"/>. They stay on disk, delivered or not. Default 4 GiB; 1 KiB or more.
    /// </summary>
    public long HeldBytesMax { get; set; } = 4096L * MiB;

    /// <summary>The largest serialized event or batch. Default 16 MiB; 1 KiB to 64 MiB.</summary>
    public int EventBytesMax { get; set; } = 16 * MiB;

    /// <summary>The memory for undelivered events. Default 16 MiB; 1 KiB or more.</summary>
    public long CacheBytes { get; set; } = 16 * MiB;

    /// <summary>How long producers retry, on clients too. Default 1 min; 1 s to 1 h.</summary>
    public TimeSpan PublishTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>Reports every invalid setting, so that an operator sees all of them at once.</summary>
    internal sealed class Validator(IServiceProviderIsService known) : IValidateOptions<CasPaxosStreamOptions>
    {
        public ValidateOptionsResult Validate(string? name, CasPaxosStreamOptions options)
        {
            var errors = new ValidateOptionsResultBuilder();
            if (!known.IsService(typeof(IRegisterClient)))
            {
                errors.AddError($"The silo has no register service. {ProviderSections.HowToAddService}");
            }

            errors.Within(options.Queues, 1, SplitRules.QueuesMax, nameof(Queues));
            errors.NotBelowZero(options.RetentionAge, nameof(RetentionAge));
            errors.Within(options.RetentionBytes, 0, long.MaxValue, nameof(RetentionBytes));
            errors.Within(options.BacklogBytesMax, 1024, long.MaxValue, nameof(BacklogBytesMax));
            errors.Within(options.HeldBytesMax, 1024, long.MaxValue, nameof(HeldBytesMax));
            errors.Within(options.EventBytesMax, 1024, 64 * MiB, nameof(EventBytesMax));
            errors.Within(options.CacheBytes, 1024, long.MaxValue, nameof(CacheBytes));
            errors.Within(
                options.PublishTimeout, TimeSpan.FromSeconds(1), TimeSpan.FromHours(1), nameof(PublishTimeout));
            return errors.Build();
        }
    }
}
