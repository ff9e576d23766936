"""LangChain's own tests of a chat model, against the default language model. SHOAL_TEST_GENERATOR
names another one, in the form of `shoald --model`."""

import os

import openai
import pytest
from langchain_openai import ChatOpenAI
from langchain_tests.integration_tests import ChatModelIntegrationTests
from shoald import scaled

# At temperature 0 the default model may repeat a sentence of its joke until its tokens run out.
# Rounding decides in which of these tests it does. SmolLM3-3B passes them all.
RAMBLES = {"test_structured_output[typeddict]", "test_structured_output[json_schema]",
           "test_structured_output_async[typeddict]", "test_structured_output_async[json_schema]",
           "test_structured_output_optional_param", "test_structured_output_pydantic_2_v1"}

# The suite has both kinds of tests in one class.
pytestmark = [pytest.mark.asyncio,
              pytest.mark.filterwarnings("ignore:.* marked with '@pytest.mark.asyncio'")]


@pytest.fixture(autouse=True)
def served(request, model_server, monkeypatch):
    monkeypatch.setenv("LANGSMITH_TRACING", "false")
    request.cls.server = model_server
    if request.node.name in RAMBLES and "SHOAL_TEST_GENERATOR" not in os.environ:
        request.applymarker(pytest.mark.xfail(reason="the model does not end its joke",
                                              raises=openai.LengthFinishReasonError))


class TestChatCompletions(ChatModelIntegrationTests):
    @property
    def chat_model_class(self):
        return ChatOpenAI

    @property
    def chat_model_params(self):
        return {"model": self.server.names["generator"], "api_key": "test",
                "base_url": f"http://{self.server.http}/v1",
                "temperature": 0, "max_tokens": 128, "stream_usage": True,
                "max_retries": 0, "timeout": scaled(600)}

    @property
    def supports_json_mode(self):
        return True
