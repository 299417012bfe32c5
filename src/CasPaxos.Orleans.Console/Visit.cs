using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Validation;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace CasPaxos.Orleans.Web;

/// <summary>One request to the console.</summary>
internal sealed class Visit(HttpContext context)
{
    public const string PageParameter = "consolePage";
    public const string ProofField = "proof";

    private IFormCollection _form = FormCollection.Empty;

    public HttpContext Context => context;

    /// <summary>The last segment of the path.</summary>
    public string Page { get; } = context.Request.RouteValues[PageParameter] as string ?? "";

    public string Route => $"{context.Request.Method} {Page}";

    /// <summary>The path of the console, without a slash at its end.</summary>
    public string Root =>
        $"{context.Request.PathBase + new PathString(context.Request.Path.Value!.TrimEnd('/')[..^Page.Length])}"
            .TrimEnd('/');

    /// <summary>The address of this request, relative to the console.</summary>
    public string Address => Page + context.Request.QueryString;

    /// <summary>Has no rights until <see cref="SignIn"/> has admitted it.</summary>
    public Caller Caller { get; set; } =
        new(Name: null, (object?)context.Connection.RemoteIpAddress ?? "an unknown address", [], "Sign in first.");

    /// <summary>The secret that each form must send, against cross-site request forgery.</summary>
    public string? Proof { get; set; }

    /// <summary>The pages of the navigation that the caller may open.</summary>
    public IReadOnlyList<TabPage> Tabs { get; set; } = [];

    public bool IsAdmin => Caller.May(AccessRights.Admin);

    public bool IsPost => HttpMethods.IsPost(context.Request.Method);

    public CancellationToken Aborted => context.RequestAborted;

    /// <summary>Keys travel in addresses, because forms change line breaks. Only a typed one is in the form.</summary>
    public RegisterKey Key => new(Query("key") is [_, ..] key ? key : PrintedKey.Read(Field("key")));

    /// <summary>Returns a prefix, or the widest part of it that the caller may read.</summary>
    public string FindReadable(string prefix) => Caller.Grants.Select(static grant => grant.Prefix).Append(prefix)
        .Where(part => part.StartsWith(prefix, StringComparison.Ordinal) && Caller.May(AccessRights.Read, part))
        .MinBy(static part => part.Length) ?? prefix;

    /// <summary>Takes a name also in the quoted form that pages show.</summary>
    public string Query(string name) => PrintedKey.Read(context.Request.Query[name].FirstOrDefault() ?? "");

    public string Field(string name) =>
        (_form[name].FirstOrDefault() ?? "").Replace("\r\n", "\n", StringComparison.Ordinal);

    /// <summary>Returns a number of the form; null if its field is empty.</summary>
    public int? Number(string name) => string.IsNullOrWhiteSpace(Field(name)) ? null
        : NumberText.Read(Field(name)) is >= int.MinValue and <= int.MaxValue and var number ? (int)number
        : throw new ArgumentException($"The field '{name}' must be a whole number, not '{Field(name)}'.");

    /// <exception cref="ArgumentException">A POST has no valid form within the limit.</exception>
    public async Task ReadFormAsync(int bytesMax)
    {
        try
        {
            _form = !IsPost ? _form
                : context.Request is { HasFormContentType: true, ContentLength: { } bytes } && bytes <= bytesMax
                ? await context.Request.ReadFormAsync(new FormOptions { ValueLengthLimit = bytesMax }, Aborted)
                : throw new ArgumentException($"The request must be a form of at most {bytesMax} bytes.");
        }
        catch (Exception wrong) when (wrong is IOException or NotSupportedException)
        {
            throw new ArgumentException($"The form cannot be read: {wrong.Message}", wrong);
        }
    }
}
