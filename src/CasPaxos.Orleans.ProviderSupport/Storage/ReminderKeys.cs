using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.Orleans;

/// <summary>
/// The keys of reminders: <c>reminders/{service}/{place}/{grain}/{name}</c>. The place on the ring has eight
/// hexadecimal digits, so that a range of the ring is a range of keys.
/// </summary>
internal sealed class ReminderKeys(string serviceId)
{
    /// <summary>The longest escaped grain id or name. Since keys are limited, the hash replaces a longer one.</summary>
    private const int PartMax = 400;

    /// <summary>The prefix of all keys of the service.</summary>
    public string Prefix { get; } = $"{ReservedKeys.Reminders}{Uri.EscapeDataString(serviceId)}/";

    /// <summary>Reads what <see cref="Of"/> has written.</summary>
    /// <param name="key">Any key.</param>
    /// <param name="readGrain">Returns the grain id in the value, or null. Needed if the key has only its hash.</param>
    /// <param name="parsed">The parts. A very long name stays a hash.</param>
    public static bool TryParse(
        string key, Func<string?> readGrain, out (string Service, GrainId Grain, string Name) parsed)
    {
        parsed = default;
        if (!key.StartsWith(ReservedKeys.Reminders, StringComparison.Ordinal)
            || key.Split('/') is not [_, var service, var place, var part, var name]
            || (part is ['#', ..] ? readGrain() : Uri.UnescapeDataString(part)) is not { } text)
        {
            return false;
        }

        // The type and the key may both contain slashes. The place on the ring shows which slash parts them.
        var grains = Enumerable.Range(0, text.Length).Where(i => text[i] == '/')
            .Select(i => new GrainId(GrainType.Create(text[..i]), IdSpan.Create(text[(i + 1)..]))).ToList();
        if (grains.Count == 0)
        {
            return false;
        }

        var grain = grains.FirstOrDefault(one => $"{one.GetUniformHashCode():x8}" == place, grains[0]);
        parsed = (Uri.UnescapeDataString(service), grain, Uri.UnescapeDataString(name));
        return true;
    }

    /// <summary>Returns the key of a reminder.</summary>
    public RegisterKey Of(GrainId grain, string name) => new($"{PrefixOf(grain)}{Part(name)}");

    /// <summary>Returns the prefix of all keys of a grain.</summary>
    public string PrefixOf(GrainId grain) => $"{Place(grain.GetUniformHashCode())}/{Part(grain.ToString())}/";

    /// <summary>
    /// Returns a key after all keys of a place on the ring, and before those of the next place: the character 0 follows
    /// the slash.
    /// </summary>
    public RegisterKey Behind(uint place) => new($"{Place(place)}0");

    private string Place(uint place) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{place:x8}");

    // Escaped text never contains '#'.
    private static string Part(string text) => Uri.EscapeDataString(text) is { Length: <= PartMax } escaped
        ? escaped
        : $"#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}";
}
