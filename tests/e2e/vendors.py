"""Mocks of the providers that the tests cannot run. Each refuses what the real one is reported to
refuse, and names the report: OWNER/REPOSITORY#NUMBER is an issue or a pull request on GitHub. A
mock is no measurement of a service. A word is a token."""

import json
import re

from provider import Provider, stream, vector_of, whole, words_of

KEY = "a-key-of-these-tests"
SIGNATURE = {"google": {"thought_signature": "c2lnbmVk"}}


def refusal(message, status=400, **more):
    return whole(status, {"error": {"message": message, **more}})


def tokens_of(body):
    return len(json.dumps(body["messages"]).split())


class Vendor(Provider):
    """It has no rules. `base` is the path of its API, and a rule returns a refusal or None."""

    base = "/v1"
    listed = ()
    thoughts = 0  # They count against the bound, and are shown only under `thought_member`.
    thought_member = None
    first_events = ()
    call_members = {}  # noqa: RUF012

    def usual(self, path, body):
        route = path.split("?")[0].removeprefix(self.base)
        routes = {"/models": self.list_models, "/embeddings": self.embed}
        serve = {**routes, "/chat/completions": self.chat}.get(route, self.elsewhere)
        return lambda handler: (self.authorize(path, handler.headers) or serve(path, body))(handler)

    def chats(self):
        return [body for path, body in self.requests if "/chat/completions" in path]

    def authorize(self, path, headers):
        return None

    def check_chat(self, body):
        return None

    def check_texts(self, texts):
        return None

    def elsewhere(self, path, body):
        return refusal("There is no such path.", 404)

    def list_models(self, path, body):
        return whole(200, {"data": [m if isinstance(m, dict) else {"id": m} for m in self.listed]})

    def embed(self, path, body):
        data = [{"index": i, "embedding": vector_of(t, "")} for i, t in enumerate(body["input"])]
        return self.check_texts(body["input"]) or whole(200, {"data": data})

    def text_for(self, body):
        found = re.search(r"The \w+ is kept[^.]*", json.dumps(body["messages"][-1]))
        if "response_format" in body:
            return '{"is_wet": true}'
        return f"{found[0]} [1]." if found else "Hello there"

    def chat(self, path, body):
        calls = "weather" in str(body.get("tools")) and body["messages"][-1]["role"] == "user"
        call = {"id": "c1", "type": "function", "function": {"name": "weather", "arguments": "{}"}}
        words = [] if calls else re.findall(r"\s*\S+", self.text_for(body))
        bound = body.get("max_completion_tokens") or body.get("max_tokens") or 10**9
        thoughts = min(self.thoughts, bound)
        kept = words[: bound - thoughts]
        finish = "length" if kept != words else "tool_calls" if calls else "stop"
        usage = {
            "prompt_tokens": tokens_of(body),
            "completion_tokens": thoughts + len(kept),
            "completion_tokens_details": {"reasoning_tokens": thoughts},
        }
        more = {"tool_calls": [{**call, **self.call_members}]} if calls else {}
        if not body.get("stream"):
            message = {"role": "assistant", "content": "".join(kept), **more}
            choice = {"index": 0, "message": message, "finish_reason": finish}
            return self.check_chat(body) or whole(200, {"choices": [choice], "usage": usage})
        deltas = [{self.thought_member: " hm"}] * (thoughts if self.thought_member else 0)
        deltas += [{"content": word} for word in kept] + [more]
        chunks = [{"choices": [{"index": 0, "delta": delta}]} for delta in deltas]
        chunks[-1]["choices"][0]["finish_reason"] = finish
        return self.check_chat(body) or stream(
            *self.first_events, *chunks, {"choices": [], "usage": usage}, b"data: [DONE]\n\n"
        )


class OpenAI(Vendor):
    listed = ("gpt-5-mini", "text-embedding-3-small", "tts-1", "dall-e-3")
    thoughts = 320

    def authorize(self, path, headers):
        return headers["Authorization"] != f"Bearer {KEY}" and refusal("Wrong key.", 401)

    def check_chat(self, body):
        if "max_tokens" in body:  # langchain-ai/langchainjs#8641
            message = "'max_tokens' is not supported. Use 'max_completion_tokens' instead."
            return refusal(message, param="max_tokens", code="unsupported_parameter")
        if body.get("temperature", 1) != 1:  # tmc/langchaingo#1355, johny-b/llmcomp#69
            message = "'temperature' supports only its default."
            return refusal(message, param="temperature", code="unsupported_value")
        if body.get("max_completion_tokens", 0) > 16384:  # repowise-dev/repowise#987
            return refusal("max_tokens is too large.", param="max_tokens", code="invalid_value")
        return None


class Azure(Vendor):
    """sashabaranov/go-openai#448 shows the path, the query, the key's field and the first chunk."""

    base = "/openai/deployments/chat"
    first_events = ({"id": "", "object": "", "created": 0, "model": "", "choices": []},)

    def authorize(self, path, headers):
        if "?api-version=" not in path:
            return self.elsewhere(path, None)
        return headers["api-key"] != KEY and refusal("Wrong key.", 401)

    def list_models(self, path, body):
        return self.elsewhere(path, body)


class Anthropic(Vendor):
    listed = ({"id": "claude-opus-4-8", "type": "model"},)

    def authorize(self, path, headers):
        if path.endswith("/models"):  # iOfficeAI/AionUi#275, fastrepl/anarlog#1732
            is_known = headers["x-api-key"] == KEY and headers["anthropic-version"]
            return not is_known and refusal("Invalid bearer token", 401)
        return headers["Authorization"] != f"Bearer {KEY}" and refusal("Wrong key.", 401)

    def check_chat(self, body):
        if "temperature" in body and "top_p" in body:  # SalesforceAIResearch/MCP-Universe#49
            return refusal("Give only one of `temperature` and `top_p`.")
        # The-PR-Agent/pr-agent#2456
        return "temperature" in body and refusal("`temperature` is deprecated for this model.")


class Gemini(Vendor):
    base = "/v1beta/openai"
    listed = ("models/gemini-flash-latest", "models/gemini-embedding-001")
    call_members = {"extra_content": SIGNATURE}  # noqa: RUF012

    def check_chat(self, body):
        calls = [call for message in body["messages"] for call in message.get("tool_calls", ())]
        if "seed" in body:  # Vali-98/ChatterUI#227, which also shows the list around an error
            message = 'Unknown name "seed": Cannot find field.'
        elif any(c.get("extra_content") != SIGNATURE for c in calls):  # 0xsline/OpenChatCut#6
            message = "A function call lacks its thought_signature."
        else:
            return None
        return whole(400, [{"error": {"code": 400, "message": message}}])


class OpenRouter(Vendor):
    base = "/api/v1"
    listed = ({"id": "deepseek/deepseek-r1", "context_length": 64000}, "openai/gpt-5-mini")
    first_events = (b": OPENROUTER PROCESSING\n\n",)  # end-4/dots-hyprland#1329
    thoughts, thought_member = 600, "reasoning"  # huggingface/responses.js#19


class Vllm(Vendor):
    listed = ({"id": "Qwen/Qwen3-8B", "owned_by": "vllm", "max_model_len": 2048},)

    def check_chat(self, body):  # vllm-project/vllm#20409
        is_long = tokens_of(body) + body.get("max_tokens", 0) > 2048
        return is_long and refusal("This model's maximum context length is 2048 tokens.")

    def embed(self, path, body):
        return self.elsewhere(path, body)


class Tei(Vendor):
    """huggingface/text-embeddings-inference#356 shows the reranker's route and members, and the
    refusal of a long text. Its #378 tells of the bound on batches."""

    def list_models(self, path, body):
        return self.elsewhere(path, body)

    def check_texts(self, texts):
        is_large = len(texts) > 32 or any(len(text.split()) > 512 for text in texts)
        return is_large and whole(413, {"error": "`inputs` must have less than 512 tokens."})

    def elsewhere(self, path, body):
        if path != "/rerank":
            return whole(404, b"")
        asked = set(words_of(body["query"]))
        shared = [len(asked & set(words_of(text))) for text in body["texts"]]
        return whole(200, [{"index": i, "score": n / (n + 1)} for i, n in enumerate(shared)])


class LmStudio(Vendor):
    listed = ("qwen/qwen3-8b", "text-embedding-nomic-embed-text-v1.5")

    def elsewhere(self, path, body):  # lmstudio-ai/lmstudio-bug-tracker#618
        return whole(200, {"error": "Unexpected endpoint or method."})

    def text_for(self, body):  # ItzCrazyKns/Vane#576
        return "<think>\n" + "hm " * 600 + "</think>\n\n" + super().text_for(body)


class Ollama(Vendor):
    """Its api/types.go has the members."""

    listed = ("loaded:latest", "idle:latest")

    def elsewhere(self, path, body):
        if path == "/api/ps":
            return whole(200, {"models": [{"name": "loaded:latest", "context_length": 65536}]})
        info = {"general.architecture": "llama", "llama.context_length": 131072}
        return whole(200, {"capabilities": ["completion"], "model_info": info})
